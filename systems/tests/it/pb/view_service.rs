//! A view service in the long run. Its reactions to single pings are in the scripts of `testdata/pb/view-service`.

use super::view_service_driver::ViewServiceDriver;
use crate::world::n;

#[test]
fn the_records_of_a_view_service_do_not_grow_with_the_number_of_views() {
    let mut driver = ViewServiceDriver::open();
    driver.ping(n(1), 0);
    let mut longest = 0;
    let mut newest = 1;
    while newest < 1_500 {
        driver.reborn(n(2));
        driver.ping(n(2), 0);
        let told = driver.ping(n(1), newest).flatten();
        newest = told.expect("there is a view").number.0;
        longest = longest.max(driver.disk.len());
    }
    assert!((1_000..1_100).contains(&longest), "{longest} records at most");
    let known = (driver.view(), driver.acknowledgement());
    driver.restart();
    assert_eq!((driver.view(), driver.acknowledgement()), known);
}
